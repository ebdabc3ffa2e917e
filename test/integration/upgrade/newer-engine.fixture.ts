import { defineEngine, type Engine, routesOf } from '@lockstep/contract/engine';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { textField } from '@lockstep/contract/fields';
import { type Codec, facts, message, text } from '@lockstep/contract/wire';

type TomorrowFact = { readonly type: 'wordSaid'; readonly word: string };

const tomorrowFacts: Codec<TomorrowFact> = facts({ wordSaid: [1, message({ word: text(1) })] });
const route = routesOf<TomorrowFact>();

/** Of the next release: nobody who runs this one can apply what it records. */
export const tomorrow: Engine = defineEngine<TomorrowFact>({
  kind: 'tomorrow',
  since: newestFactVersion,
  description: 'the last word that was said',
  facts: tomorrowFacts,
  routes: [
    route({
      operation: 'write',
      path: 'word',
      summary: 'Say a word',
      fields: { word: textField({ description: 'Any', default: '' }) },
      handle: (_call, { word }) => ({ facts: [{ type: 'wordSaid', word }], reply: {} }),
    }),
    route({
      operation: 'read',
      path: 'word',
      summary: 'Read it',
      fields: {},
      handle: ({ state }) => ({ reply: { data: { word: Buffer.from(state.get('word') ?? '').toString() } } }),
    }),
  ],
  apply: (state, { word }) => {
    state.put('word', Buffer.from(word));
    return undefined;
  },
});
