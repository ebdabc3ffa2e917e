// Loaded into a node with `node --import`. Makes KV reads of special paths report on, stall or end the thread that runs
// them.
import { threadId } from 'node:worker_threads';
import { kv } from '@lockstep/engine-kv/engine';

for (const route of kv.routes.filter(({ operation, path }) => operation === 'read' && path.startsWith('data/'))) {
  const { handle } = route;
  const handleWithFaults: typeof handle = async (call, fields: never) => {
    const { path }: { readonly path: string } = fields;
    const [, fault, argument] = /^fault\/(\w+)\/?(\d*)$/.exec(path) ?? [];
    if (fault === undefined) return await handle(call, fields);
    // In a worker thread, this ends only the thread.
    if (fault === 'exit') process.exit(1);
    // Block the thread as a busy loop would, but leave the CPU to the other tests.
    if (fault === 'block') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(argument));
    return { reply: { data: { threadId } } };
  };
  Object.assign(route, { handle: handleWithFaults });
}
