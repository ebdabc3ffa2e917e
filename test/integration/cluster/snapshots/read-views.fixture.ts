// Usage: read-views.fixture.ts FOLDER RECORDS VIEWS
// Fills a state, reads whole views of it, and prints the largest growth of anonymous memory during them, in MiB.
import { readFileSync } from 'node:fs';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { createKeyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { openStateDb } from '@lockstep/storage/state-db';

const [directory = '', records, views] = process.argv.slice(2);
const recordsPerEntry = 1_000;

const readAnonymousMebibytes = (): number =>
  Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]) / 1024;

const random = createPooledRandom();
const keyring = createKeyring({ clusterId: 'c1', nowMs: 1, random });
const sealer = new RecordSealer({ keyring, use: 'state', random });
const state = await openStateDb({
  directory,
  clusterId: 'c1',
  values: () => sealer,
  hashKey: () => keyring.getStableKey('state-hash'),
  onFatal: (error) => {
    throw error;
  },
});
for (let first = 0; first < Number(records); first += recordsPerEntry) {
  state.applyEntry(LogIndex(state.appliedIndex + 1), (writer) => {
    for (let n = first; n < first + recordsPerEntry; n++)
      writer.mount(MountId('kv')).put(`k${n}`, Buffer.alloc(200, n));
  });
  await state.sync();
}

const before = readAnonymousMebibytes();
let largest = before;
for (let count = 0; count < Number(views); count++) {
  const view = await state.openView('a test');
  for (
    let block = await view.read(0);
    block.end === undefined;
    block = await view.read(block.offset + block.data.length)
  )
    largest = Math.max(largest, readAnonymousMebibytes());
  await view.close();
}
await state.close();
process.stdout.write(`${Math.round(largest - before)}\n`);
