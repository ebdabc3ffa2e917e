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
      'Restart lockstep up, or repeat lockstep up --systemd.\n' +
        'Keep the earlier builds until you trust this one, and have restarted the agents and every lockstep run.\n' +
        `You can then delete them: ${earlier.join(' ')}`,
    );
} catch (error) {
  console.error(`install: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
