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
      this.#enqueue('maintenance', async () => {
        await this.#database.batch().put(hardStateStorageKey, encodeHardState(this.#hardState)).write({ sync: true });
        this.#syncedIndex = this.#log.lastIndex;
        return noop;
      });
    }, 1_500);`,
  },
  {
    module: '/packages/core/src/log/level-log-store.ts',
    from: 'this.#syncedIndex = mustSync ? this.#log.lastIndex : Math.min(this.#syncedIndex, this.#log.lastIndex);',
    to: 'this.#syncedIndex = Math.min(this.#syncedIndex, this.#log.lastIndex);',
  },
]);
