// Builds the CLI and installs it. scripts/install-cli.mjs runs this program. Usage: install-cli.ts [PREFIX]
import { buildCliFolder } from './build-cli.ts';
import { installBuild, userPrefix } from './install-build.ts';

const [prefix = userPrefix] = process.argv.slice(2);
const family = process.platform === 'win32' ? 'windows' : 'unix';
try {
  const earlier = await installBuild(prefix, family, (folder) => buildCliFolder(folder, family));
  if (earlier.length === 0) console.log('Next, accept your invitation: lockstep login');
  else
    console.log(`The command now has no server. Once they are unused, delete the earlier builds: ${earlier.join(' ')}`);
} catch (error) {
  console.error(`install: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
