// The route that lists the names of roles or of federated trust domains.
import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import type { SpiffeFact } from './facts.generated.ts';
import { listedMax } from './limits.ts';

const route = createRouteFactory<SpiffeFact>();

export const createListRoute = (path: string, prefix: string, summary: string): Route<SpiffeFact> =>
  route.harmless({
    operation: 'list',
    path,
    summary,
    fields: listPageFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listPage(call.state, prefix, page, listedMax) } } }),
  });
