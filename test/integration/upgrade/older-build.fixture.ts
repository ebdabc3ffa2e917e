// Test hook, loaded with `node --import`, that simulates an unsupported build: it sets both fact versions to 9.
import { registerHooks } from 'node:module';

registerHooks({
  load: (url, context, next) => {
    const loaded = next(url, context);
    if (!url.endsWith('/contract/src/fact-version.ts')) return loaded;
    const source =
      typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source ?? undefined);
    return { ...loaded, source: source.replaceAll(/FactVersion = \d+/g, 'FactVersion = 9') };
  },
});
