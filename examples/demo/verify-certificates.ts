import { spawn, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface CertificateVerificationResult {
  readonly verifier: 'openssl' | 'node';
  readonly accepted: number;
  /** The first few verification errors. */
  readonly errors: readonly string[];
}

/** Files per openssl invocation: well below the argument limit, but enough to amortize process startup. */
const filesPerCall = 500;
/** Maximum concurrent openssl processes. Kept low to leave CPU time for the cluster's nodes. */
const verifiersMax = 2;

/** Verifies PEM certificates against the CA, using openssl if it is installed and `node:crypto` otherwise. */
export async function verifyCertificates(
  caCertificate: string,
  certificates: readonly string[],
): Promise<CertificateVerificationResult> {
  return spawnSync('openssl', ['version']).status === 0
    ? await verifyWithOpenssl(caCertificate, certificates)
    : verifyWithNode(caCertificate, certificates);
}

async function verifyWithOpenssl(
  caCertificate: string,
  certificates: readonly string[],
): Promise<CertificateVerificationResult> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-verify-'));
  try {
    await writeFile(join(folder, 'ca.pem'), caCertificate);
    const waiting = splitIntoChunks(certificates).entries();
    const lines: string[] = [];
    const verifier = async (): Promise<void> => {
      for (const [at, chunk] of waiting) lines.push(...(await opensslVerify(folder, { at, chunk })));
    };
    await Promise.all(Array.from({ length: verifiersMax }, verifier));
    const accepted = lines.filter((line) => line.endsWith(': OK')).length;
    return {
      verifier: 'openssl',
      accepted,
      errors: lines.filter((line) => line !== '' && !line.endsWith(': OK')).slice(0, 5),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function splitIntoChunks(certificates: readonly string[]): readonly (readonly string[])[] {
  return Array.from({ length: Math.ceil(certificates.length / filesPerCall) }, (_, at) =>
    certificates.slice(at * filesPerCall, (at + 1) * filesPerCall),
  );
}

/** Runs `openssl verify` on one chunk and returns its output lines. */
async function opensslVerify(
  folder: string,
  options: { readonly at: number; readonly chunk: readonly string[] },
): Promise<readonly string[]> {
  const files = options.chunk.map((_, at) => `${options.at}-${at}.pem`);
  for (const [at, certificate] of options.chunk.entries()) await writeFile(join(folder, files[at] ?? ''), certificate);
  return (await runOpenssl(folder, files)).split('\n');
}

function runOpenssl(folder: string, files: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn('openssl', ['verify', '-CAfile', 'ca.pem', ...files], {
      cwd: folder,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    const keep = (chunk: Buffer): void => {
      output += chunk.toString();
    };
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
    child.on('error', reject);
    child.on('close', () => resolve(output));
  });
}

function verifyWithNode(caCertificate: string, certificates: readonly string[]): CertificateVerificationResult {
  const issuer = new X509Certificate(caCertificate);
  const errors: string[] = [];
  let accepted = 0;
  for (const pem of certificates) {
    const certificate = new X509Certificate(pem);
    if (certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)) accepted += 1;
    else errors.push(`certificate ${certificate.serialNumber} does not verify`);
  }
  return { verifier: 'node', accepted, errors: errors.slice(0, 5) };
}
