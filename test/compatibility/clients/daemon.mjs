// Starts an agent or proxy daemon. The first command-line argument selects the executable: `bao` or `vault`.
import { execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { getFixturePath } from './checks.mjs';

const [program] = process.argv.slice(2);
export const getProgramVersion = () => /v([\d.]+)/.exec(execFileSync(program, ['version'], { encoding: 'utf8' }))[1];

export const appRoleConfig = {
  role_id_file_path: getFixturePath('role-id'),
  secret_id_file_path: getFixturePath('secret-id'),
  remove_secret_id_file_after_reading: false,
};

/** An `auto_auth` block that writes its token to the file `sink`. */
export const buildAutoAuthConfig = (method, sink) => ({
  method: [method],
  sinks: [{ sink: { type: 'file', config: { path: sink } } }],
});

// The runner sends SIGTERM on timeout. Exit explicitly, so that the exit handlers stop the daemons.
process.on('SIGTERM', () => process.exit(1));

/** Runs `work` while the daemon runs. The daemon doesn't get the root token. */
export async function withDaemon(kind, config, work) {
  const file = `${crypto.randomUUID()}.json`;
  writeFileSync(file, JSON.stringify(config));
  const env = { ...process.env, VAULT_TOKEN: undefined };
  const child = spawn(program, [kind, `-config=${file}`], { env, stdio: ['ignore', 'ignore', 'inherit'] });
  const stop = () => child.kill('SIGKILL');
  process.on('exit', stop);
  const exited = new Promise((_, reject) => {
    child.on('exit', (status) => reject(new Error(`${program} ${kind} exited with ${status}`)));
  });
  try {
    await Promise.race([work(), exited]);
  } finally {
    process.off('exit', stop);
    stop();
  }
}
