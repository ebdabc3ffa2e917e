import { NodeId } from '@lockstep/contract/ids';
import { openLevelLog } from './level-log.ts';
import { createBatch, createEntry, threeVoters } from './log-samples.fixture.ts';

/*
 * Child process that the log test runs with a file size limit. It writes entries until a write fails, attempts a
 * few more, and prints each callback.
 */

// Ignore SIGXFSZ, which would otherwise kill the process before the write returns an error.
process.on('SIGXFSZ', () => undefined);

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const [directory = ''] = process.argv.slice(2);
let failures = 0;
const { store } = await openLevelLog({
  directory,
  clusterId: 'c1',
  node: NodeId(1),
  format: { incarnation: 77, membership: threeVoters },
  onFatal: (error) => {
    failures++;
    print(`fatal ${error.message}`);
    for (let more = 0; more < 5; more++) writeNext();
    setImmediate(() => {
      print('closing');
      void store.close().finally(() => process.exit(74));
    });
  },
});

let index = 0;
function writeNext(): void {
  index++;
  const written = index;
  store.write([createBatch({ entries: [createEntry(written, 1, 700)] })], () => {
    print(`acknowledged ${written}${failures > 0 ? ' after the failure' : ''}`);
    writeNext();
  });
}
writeNext();
