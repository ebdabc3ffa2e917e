/** OpenSSL's texts for an unknown CA, and the advice that Node.js appends to some. Drivers replace the error's code. */
const untrustedPattern =
  /(self-signed certificate(?: in certificate chain)?|certificate signature failure|unable to verify the first certificate|unable to get (?:local )?issuer certificate)(?:;[^;]*--use-system-ca)?/;

/**
 * Adds the next step to the message of a TLS error about an unknown CA, in place of an option of Node.js. Returns other
 * messages unchanged.
 *
 * @param setting - The field or variable that takes the CA's certificate.
 */
export function explainUntrustedCertificate(message: string, setting: string): string {
  return message.replace(untrustedPattern, `$1; if the server has a private CA, give its certificate in ${setting}`);
}
