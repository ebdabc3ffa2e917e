// Entry point of a node process. Usage: `node main.ts --config FILE`.
import { parseArgs } from 'node:util';
import { registerModuleResolver } from './module-resolver.ts';

const { values } = parseArgs({ options: { config: { type: 'string' }, 'stop-with-stdin': { type: 'boolean' } } });
const { config } = values;
if (config === undefined) {
  process.stderr.write('usage: main.ts --config FILE\n');
  process.exit(2);
}
const stopsWithStdin = values['stop-with-stdin'] === true;

// The server is imported dynamically, because a static import would load it before the resolver is registered.
registerModuleResolver();
void import('./run-server.ts').then(({ exitAfterFailedStart, runServer }) =>
  runServer(config, { stopsWithStdin }).catch(exitAfterFailedStart),
);
