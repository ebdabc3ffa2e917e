import { createHash, createHmac, pbkdf2 } from 'node:crypto';
import { promisify } from 'node:util';

const iterations = 4096;
const derive = promisify(pbkdf2);

/**
 * Computes the SCRAM-SHA-256 verifier that PostgreSQL stores (RFC 5803). Sending it keeps the password out of server
 * logs. The password must be printable ASCII, because SASLprep (RFC 4013) is not applied.
 */
export async function computeScramVerifier(password: string, salt: Buffer): Promise<string> {
  const salted = await derive(password, salt, iterations, 32, 'sha256');
  const hmac = (text: string): Buffer => createHmac('sha256', salted).update(text).digest();
  const storedKey = createHash('sha256').update(hmac('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${storedKey}:${hmac('Server Key').toString('base64')}`;
}
