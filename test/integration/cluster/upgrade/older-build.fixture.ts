// Test hook, loaded with `node --import`, that simulates 0.1.0-rc.1: it writes fact version 12, and never raises it.
import { registerHooks } from 'node:module';

registerHooks({
  load: (url, context, next) => {
    const loaded = next(url, context);
    if (!url.endsWith('/contract/src/fact-version.ts')) return loaded;
    const source =
      typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source ?? undefined);
    return {
      ...loaded,
      source: source.replace(/(?<=newestFactVersion = )\d+/, '12').replace(/(?<=rc1FactVersion = )\d+/, '0'),
    };
  },
});
