// Deliberate bug that the power-cut test must detect: the node acknowledges writes up to 1.5 s before it fsyncs them.
// The node cannot detect the resulting data loss itself.
import { patchSources } from '../../support/patch-sources.ts';

patchSources([
  {
    module: '/packages/core/src/log/level-log-store.ts',
    from: 'await operations.write({ sync: mustSync });',
    to: `await operations.write({ sync: mustSync && this.#log.lastIndex < 30 });
    this.lateSync ??= setTimeout(() => {
      this.lateSync = undefined;
      if (this.#state !== 'open') return;
      const until = this.#log.lastIndex;
      const again = this.#database.batch().put(hardStateStorageKey, encodeHardState(this.#hardState));
      again.write({ sync: true }).then(() => (this.#syncedIndex = Math.min(until, this.#log.lastIndex)), () => undefined);
    }, 1_500);`,
  },
  {
    module: '/packages/core/src/log/level-log-store.ts',
    from: 'this.#syncedIndex = mustSync ? this.#log.lastIndex : Math.min(this.#syncedIndex, this.#log.lastIndex);',
    to: 'this.#syncedIndex = Math.min(this.#syncedIndex, this.#log.lastIndex);',
  },
]);
