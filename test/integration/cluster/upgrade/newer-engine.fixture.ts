import { defineEngine, type Engine, createRouteFactory } from '@lockstep/contract/engine';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { textField } from '@lockstep/contract/fields';
import { type Codec, createFactCodec, message, text } from '@lockstep/contract/wire';

type NextReleaseFact = { readonly type: 'wordSaid'; readonly word: string };

const nextReleaseFacts: Codec<NextReleaseFact> = createFactCodec({ wordSaid: [1, message({ word: text(1) })] });
const route = createRouteFactory<NextReleaseFact>();

/** An engine of the simulated next release. The current build cannot apply its facts. */
export const tomorrow: Engine = defineEngine<NextReleaseFact>({
  kind: 'tomorrow',
  since: newestFactVersion,
  description: 'stores the most recently written word',
  facts: nextReleaseFacts,
  routes: [
    route({
      operation: 'write',
      path: 'word',
      summary: 'Write the word',
      fields: { word: textField({ description: 'Any', default: '' }) },
      handle: (_call, { word }) => ({ facts: [{ type: 'wordSaid', word }], reply: {} }),
    }),
    route({
      operation: 'read',
      path: 'word',
      summary: 'Read the word',
      fields: {},
      handle: ({ state }) => ({ reply: { data: { word: Buffer.from(state.get('word') ?? '').toString() } } }),
    }),
  ],
  apply: (state, { word }) => {
    state.put('word', Buffer.from(word));
    return undefined;
  },
});
