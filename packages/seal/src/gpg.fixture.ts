import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** GnuPG with a temporary keyring, for verifying Lockstep's OpenPGP output. */
export interface Gpg {
  /**
   * Generates a key pair (RSA if `name` starts with `rsa`, otherwise Curve25519) and returns the public key in base64.
   */
  readonly createKey: (name: string) => string;
  readonly decrypt: (message: Buffer) => string;
  readonly close: () => void;
}

/** Creates a temporary GnuPG home. Returns undefined if `gpg` is not installed. */
export function openGpg(): Gpg | undefined {
  if (spawnSync('gpg', ['--version']).status !== 0) return undefined;
  // Keep the path short, because the length of gpg-agent's socket path is limited.
  const home = mkdtempSync(join(tmpdir(), 'gpg-'));
  const run = (args: readonly string[], input?: string | Buffer): Buffer =>
    execFileSync('gpg', ['--homedir', home, '--batch', '--no-tty', ...args], {
      input,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
  return {
    createKey: (name) => {
      const isRsa = name.startsWith('rsa');
      const kinds = isRsa
        ? ['Key-Type: RSA', 'Key-Length: 2048', 'Subkey-Type: RSA', 'Subkey-Length: 2048']
        : ['Key-Type: EDDSA', 'Key-Curve: ed25519', 'Subkey-Type: ECDH', 'Subkey-Curve: cv25519'];
      const wanted = ['%no-protection', ...kinds, `Name-Email: ${name}@example.com`, 'Expire-Date: 0', '%commit', ''];
      run(['--generate-key'], wanted.join('\n'));
      return run(['--export', `${name}@example.com`]).toString('base64');
    },
    decrypt: (message) => run(['--decrypt'], message).toString(),
    close: () => {
      spawnSync('gpgconf', ['--homedir', home, '--kill', 'all']);
      rmSync(home, { recursive: true, force: true });
    },
  };
}
