// `npm run install:user` installs `lockstep` below ~/.local. The result does not depend on the checkout.
import { mkdirSync, mkdtempDisposableSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { buildLocalProgram } from './package/build-server.ts';

const bin = join(homedir(), '.local/bin');
const builds = join(homedir(), '.local/lib/lockstep');

// Node.js warns that the build's type stripping is experimental, which does not concern the installed program.
process.removeAllListeners('warning');

try {
  if (process.argv.length > 2) throw new Error('this command takes no arguments; it installs lockstep below ~/.local');
  console.log('Building lockstep. This takes about a minute.');
  for (const folder of [bin, builds]) mkdirSync(folder, { recursive: true, mode: 0o755 });
  const earlier = readdirSync(builds).filter((name) => /^\d{17}$/.test(name));
  using work = mkdtempDisposableSync(join(builds, '.build-'));
  await buildLocalProgram(join(work.path, 'lockstep'));
  // A running node loads code on demand, so each build has its own folder.
  const target = join(builds, new Date().toISOString().replaceAll(/\D/g, ''));
  renameSync(join(work.path, 'lockstep'), target);
  rmSync(join(bin, 'lockstep'), { force: true });
  symlinkSync(join(target, 'bin/lockstep'), join(bin, 'lockstep'));
  console.log(`Installed ${join(bin, 'lockstep')}`);
  if (process.env['PATH']?.split(delimiter).includes(bin) !== true)
    console.log(`Add it to the PATH, here and in your shell's profile: export PATH="$HOME/.local/bin:$PATH"`);
  if (earlier.length === 0) console.log('Next, start a node: lockstep up');
  else
    console.log(
      `Restart lockstep up, or repeat lockstep up --systemd. Then you can delete the earlier builds in ${builds}: ${earlier.join(' ')}`,
    );
} catch (error) {
  console.error(`install: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
