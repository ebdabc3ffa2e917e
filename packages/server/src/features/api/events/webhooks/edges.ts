import { rootNamespace } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import { readWebhook, readWebhookNames } from '../../../../apply/webhooks/records.ts';
import { buildPathDependency, type EdgeSupplier } from '../../../../request/access-edges.ts';

/** A webhook depends on the path of its filter. */
export const webhookEdges: EdgeSupplier = {
  kinds: ['depends-on'],
  *list({ runtime }, scope) {
    const state = runtime.state(clusterMounts.event);
    for (const name of scope.id === rootNamespace ? readWebhookNames(state) : []) {
      const path = readWebhook(state, name)?.pathPrefix ?? '';
      if (path !== '') yield buildPathDependency(scope, `sys/events/webhooks/${name}`, `${path}/`);
    }
  },
};
