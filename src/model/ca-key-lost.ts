/**
 * The daemon cannot read the Secret of its CA. While the CA's key is lost, the certificate controller therefore adds this key to the
 * Secret of the daemon's certificate, and the daemon finds it as a file beside that certificate.
 */
export const CA_KEY_LOST_FILE = "ca.lost";

export const CA_KEY_LOST_ADVICE =
  "The key of the CA is lost: run causeway join --contexts HERE,OTHERS, then causeway rotate-ca --finish --peers OTHERS";
