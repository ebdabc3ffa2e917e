// Test hook, loaded with `node --import`, that simulates the next release: it raises the supported fact version by one
// and adds an engine. Modules are patched in memory only.
import { registerHooks } from 'node:module';

const engine = new URL('./newer-engine.fixture.ts', import.meta.url);

registerHooks({
  load: (url, context, next) => {
    const loaded = next(url, context);
    const source =
      typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source ?? undefined);
    if (url.endsWith('/contract/src/fact-version.ts'))
      return {
        ...loaded,
        source: source.replace(/(newestFactVersion = )(\d+)/, (_, name, version) => name + (Number(version) + 1)),
      };
    if (url.endsWith('/server/src/engines.ts'))
      return { ...loaded, source: `${source}\nexport { tomorrow } from ${JSON.stringify(engine.href)};\n` };
    return loaded;
  },
});
