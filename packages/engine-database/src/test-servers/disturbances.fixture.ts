import type { RealDatabase } from './real-databases.fixture.ts';
import type { Fault } from './wire.fixture.ts';

/** Creates the fault to inject into one request. `controller` aborts that request. */
export type Disturbance = (of: {
  readonly server: RealDatabase;
  readonly giveUp: AbortController;
}) => Omit<Fault, 'at'>;

const breaks: Fault['run'] = async (_, cut) => {
  cut();
  return undefined;
};

export const disturbances: { readonly [what: string]: Disturbance } = {
  'the connection breaks before the query arrives': () => ({ when: 'asked', run: breaks }),
  'the connection breaks before the response arrives': () => ({ when: 'answered', run: breaks }),
  'the request is aborted': ({ giveUp }) => ({
    when: 'asked',
    run: async (piece) => {
      giveUp.abort();
      return piece;
    },
  }),
  'the database freezes until the request is aborted': ({ server, giveUp }) => ({
    when: 'asked',
    run: async (piece) => {
      server.process.pause();
      giveUp.abort();
      return piece;
    },
  }),
  'the database crashes before responding': ({ server }) => ({
    when: 'answered',
    run: async (piece, cut) => {
      await server.crash();
      return await breaks(piece, cut);
    },
  }),
};
