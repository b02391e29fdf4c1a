# Answers one HTTP request for socat, with the address of the pod.
while read -r line && [ "${#line}" -gt 1 ]; do :; done
printf 'HTTP/1.1 200 OK\r\nConnection: close\r\n\r\npod ip %s\n' "$SOCAT_SOCKADDR"
