{{/*
Adds a sentence to `warnings` of the root context for each value that may not mean what was typed. These values give a running
daemon, so the chart must not refuse them. The arguments are the root context, the path of a value, and the value.
*/}}
{{- define "causeway.findWarnings" }}
{{- $root := first . }}
{{- $path := index . 1 }}
{{- $value := last . }}
{{- $warning := "" }}
{{- if kindIs "map" $value }}
  {{- range $key, $child := $value }}
    {{- include "causeway.findWarnings" (list $root (printf "%s.%s" $path $key) $child) }}
  {{- end }}
{{- else if kindIs "slice" $value }}
  {{- range $at, $child := $value }}
    {{- include "causeway.findWarnings" (list $root (printf "%s[%d]" $path $at) $child) }}
  {{- end }}
{{- else if kindIs "invalid" $value }}
  {{- if regexMatch `\.grants(\[\d+\])?\.(namespaces|addresses)$` $path }}
    {{- $warning = printf "%s has no value, so the default applies: write [] if it should be empty, or remove the key" $path }}
  {{- end }}
  {{- /* These lists allow more without any entry than with one. */}}
  {{- $effects := dict "config.grants" "the default grant applies to all clusters" "config.dns.allow" "all clients are allowed" }}
  {{- if not ($root.Values.xds).allow }}
    {{- $_ := set $effects "config.xds.allow" "all clients are allowed" }}
  {{- end }}
  {{- with get $effects $path }}
    {{- $warning = printf "%s has no value, so %s: add an entry, or remove the key" $path . }}
  {{- end }}
{{- else if and (hasPrefix "config." $path) (not (kindIs "string" $value)) }}
  {{- /* Helm reads YAML 1.1, in which 010 is the number 8, and no is false. A template never sees the text that was typed. */}}
  {{- $numbers := `Ms|Seconds?|Percent|Bytes|\.(sample|workers|slip|every|maxStreams|portOnNodes|maxServices|minReady|weight|failures|successes)` }}
  {{- $switches := `checks\.(path|nodes)|forwardingCheck\.mode` }}
  {{- $isLabel := regexMatch `\.(labels|annotations|matchLabels)\.` $path }}
  {{- if or $isLabel (not (regexMatch (printf `(%s|%s)(\[0\])?$` $numbers $switches) $path)) }}
    {{- $type := ternary "boolean" "number" (kindIs "bool" $value) }}
    {{- $warning = printf "%s is read as %q, because Helm takes it for a %s: write it in quotes, or use --set-string" $path (toYaml $value) $type }}
  {{- end }}
{{- end }}
{{- if $warning }}
  {{- $_ := set $root "warnings" (append $root.warnings (regexReplaceAll "[^ -~]" $warning "?")) }}
{{- end }}
{{- end }}
