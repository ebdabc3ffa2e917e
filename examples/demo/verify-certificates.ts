import { spawn, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface Verified {
  readonly by: 'openssl' | 'node';
  readonly accepted: number;
  /** The first few verification errors. */
  readonly complaints: readonly string[];
}

/** Files per openssl invocation: well below the argument limit, but enough to amortize process startup. */
const filesPerCall = 500;
/** Maximum concurrent openssl processes. The nodes are serving reads on the same cores. */
const verifiersMax = 2;

/** Verifies PEM certificates against the CA, using openssl if it is installed and `node:crypto` otherwise. */
export async function verifyCertificates(authority: string, certificates: readonly string[]): Promise<Verified> {
  return spawnSync('openssl', ['version']).status === 0
    ? await withOpenssl(authority, certificates)
    : withNode(authority, certificates);
}

async function withOpenssl(authority: string, certificates: readonly string[]): Promise<Verified> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-verify-'));
  try {
    await writeFile(join(folder, 'ca.pem'), authority);
    const waiting = chunksOf(certificates).entries();
    const lines: string[] = [];
    const verifier = async (): Promise<void> => {
      for (const [at, chunk] of waiting) lines.push(...(await opensslVerify(folder, { at, chunk })));
    };
    await Promise.all(Array.from({ length: verifiersMax }, verifier));
    const accepted = lines.filter((line) => line.endsWith(': OK')).length;
    return {
      by: 'openssl',
      accepted,
      complaints: lines.filter((line) => line !== '' && !line.endsWith(': OK')).slice(0, 5),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function chunksOf(certificates: readonly string[]): readonly (readonly string[])[] {
  return Array.from({ length: Math.ceil(certificates.length / filesPerCall) }, (_, at) =>
    certificates.slice(at * filesPerCall, (at + 1) * filesPerCall),
  );
}

/** Runs `openssl verify` on one chunk and returns its output lines. */
async function opensslVerify(
  folder: string,
  of: { readonly at: number; readonly chunk: readonly string[] },
): Promise<readonly string[]> {
  const files = of.chunk.map((_, at) => `${of.at}-${at}.pem`);
  for (const [at, certificate] of of.chunk.entries()) await writeFile(join(folder, files[at] ?? ''), certificate);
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

function withNode(authority: string, certificates: readonly string[]): Verified {
  const issuer = new X509Certificate(authority);
  const complaints: string[] = [];
  let accepted = 0;
  for (const pem of certificates) {
    const certificate = new X509Certificate(pem);
    if (certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)) accepted += 1;
    else complaints.push(`certificate ${certificate.serialNumber} does not verify`);
  }
  return { by: 'node', accepted, complaints: complaints.slice(0, 5) };
}
