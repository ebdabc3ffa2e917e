import { openClient } from '@lockstep/client/grpc-client';
import { openHttpClient } from '@lockstep/client/http-client';
import { ClientSender } from '../vault/client-sender.ts';
import { FailureCounts } from '../vault/sender.ts';
import { defineHttp, type HttpRow, type OperationRequest } from './http-operation.ts';
import type { SetUp } from './measured-server.ts';
import type { Operation } from './operation.ts';

export interface ClientRow extends Pick<HttpRow<unknown>, 'name' | 'count' | 'expect'> {
  readonly setUp: SetUp<unknown>;
  readonly request: (n: number) => OperationRequest;
}

/**
 * Defines an operation that reaches Lockstep through the TypeScript client, with its default options. OpenBao gets the
 * same request over plain HTTP. The name gets the transport as a prefix.
 */
export function defineClientCall(transport: 'grpc' | 'client', row: ClientRow): Operation {
  const plain = defineHttp(row);
  return {
    name: `${transport}-${row.name}`,
    count: row.count,
    open: async (server, total) => {
      const { address, grpcAddress } = server.process;
      if (grpcAddress === undefined) return await plain.open(server, total);
      await server.provide(row.setUp, total);
      const client =
        transport === 'grpc'
          ? openClient({ addresses: [grpcAddress], caPem: server.ca })
          : openHttpClient({ addresses: [address], caPem: server.ca });
      const failures = new FailureCounts();
      const sender = new ClientSender(client, failures);
      return {
        run: async (n) => {
          const outcome = await sender.send({ ...row.request(n), token: server.token });
          if (outcome !== 'applied') throw new Error(Object.keys(failures.toJson()).join('; '));
        },
        [Symbol.dispose]: () => sender.close(),
      };
    },
  };
}
