// Loaded into a node by `node --import`, for a test only: it makes the next release of this build, which speaks one more version of facts, and
// brings an engine with it. What it replaces is in memory; no file is changed.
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
        source: source.replace(/(newestFactVersion = )(\d+)/, (_, name, was) => name + (Number(was) + 1)),
      };
    if (url.endsWith('/server/src/engines.ts'))
      return { ...loaded, source: `${source}\nexport { tomorrow } from ${JSON.stringify(engine.href)};\n` };
    return loaded;
  },
});
