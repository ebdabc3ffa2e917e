// `npm run install:user` installs `lockstep` below ~/.local. The result does not depend on the checkout.
import { buildLocalProgram } from './package/build-server.ts';
import { installBuild, userPrefix } from './package/install-build.ts';

// Node.js warns that the build's type stripping is experimental, which does not concern the installed program.
process.removeAllListeners('warning');

try {
  if (process.argv.length > 2) throw new Error('this command takes no arguments; it installs lockstep below ~/.local');
  console.log('Building lockstep. This takes about a minute.');
  const earlier = await installBuild(userPrefix, 'unix', buildLocalProgram);
  if (earlier.length === 0) console.log('Next, start a node: lockstep up');
  else
    console.log(
      `Restart lockstep up, or repeat lockstep up --systemd. Then you can delete the earlier builds: ${earlier.join(' ')}`,
    );
} catch (error) {
  console.error(`install: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
