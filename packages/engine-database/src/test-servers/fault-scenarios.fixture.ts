import type { DatabaseTestServer } from './real-databases.fixture.ts';
import type { ProxyFault } from './fault-proxy.fixture.ts';

/** Creates the fault to inject into one request. `controller` aborts that request. */
export type FaultScenario = (options: {
  readonly server: DatabaseTestServer;
  readonly controller: AbortController;
}) => Omit<ProxyFault, 'at'>;

const dropConnection: ProxyFault['run'] = async (_, disconnect) => {
  disconnect();
  return undefined;
};

export const faultScenarios: { readonly [what: string]: FaultScenario } = {
  'the connection breaks before the query arrives': () => ({ when: 'request', run: dropConnection }),
  'the connection breaks before the response arrives': () => ({ when: 'response', run: dropConnection }),
  'the request is aborted': ({ controller }) => ({
    when: 'request',
    run: async (piece) => {
      controller.abort();
      return piece;
    },
  }),
  'the database freezes until the request is aborted': ({ server, controller }) => ({
    when: 'request',
    run: async (piece) => {
      server.process.pause();
      controller.abort();
      return piece;
    },
  }),
  'the database crashes before responding': ({ server }) => ({
    when: 'response',
    run: async (piece, disconnect) => {
      await server.crash();
      return await dropConnection(piece, disconnect);
    },
  }),
};
