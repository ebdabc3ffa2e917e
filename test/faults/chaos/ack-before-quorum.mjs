// Deliberate bug that the demo must detect: the node acknowledges a write once it is in the local log, and replicates
// it 500 ms later. Load with `node --import`.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/server/src/request/replication/replicated-log.ts',
    from: 'else pendingWrites.wait(outcome, complete);',
    // Handle the first writes correctly, so that the mount can be set up.
    to: `else if ((globalThis.writesSoFar = (globalThis.writesSoFar ?? 0) + 1) > 20) complete({ kind: 'applied', results: [] });
          else pendingWrites.wait(outcome, complete);`,
  },
  {
    module: '/packages/core/src/driver/outbox.ts',
    from: 'for (const [to, messages] of this.#waiting) peers.send(to, messages);',
    to: `for (const [to, messages] of this.#waiting) {
      const late = messages.filter((m) => m.kind === 'raft' && m.message.type === 'append');
      peers.send(to, messages.filter((m) => !late.includes(m)));
      if (late.length > 0) setTimeout(() => peers.send(to, late), 500);
    }`,
  },
]);
