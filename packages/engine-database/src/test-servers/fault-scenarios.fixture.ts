import type { DatabaseTestServer } from './real-databases.fixture.ts';
import type { ProxyFault } from './fault-proxy.fixture.ts';

/** Creates the fault to inject into one request. `controller` aborts that request. */
export type FaultScenario = (of: {
  readonly server: DatabaseTestServer;
  readonly controller: AbortController;
}) => Omit<ProxyFault, 'at'>;

const dropConnection: ProxyFault['run'] = async (_, disconnect) => {
  disconnect();
  return undefined;
};

export const faultScenarios: { readonly [what: string]: FaultScenario } = {
  'the connection breaks before the query arrives': () => ({ when: 'asked', run: dropConnection }),
  'the connection breaks before the response arrives': () => ({ when: 'answered', run: dropConnection }),
  'the request is aborted': ({ controller: giveUp }) => ({
    when: 'asked',
    run: async (piece) => {
      giveUp.abort();
      return piece;
    },
  }),
  'the database freezes until the request is aborted': ({ server, controller: giveUp }) => ({
    when: 'asked',
    run: async (piece) => {
      server.process.pause();
      giveUp.abort();
      return piece;
    },
  }),
  'the database crashes before responding': ({ server }) => ({
    when: 'answered',
    run: async (piece, disconnect) => {
      await server.crash();
      return await dropConnection(piece, disconnect);
    },
  }),
};
