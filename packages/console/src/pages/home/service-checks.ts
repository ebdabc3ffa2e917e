// The checks on the home page that concern services and their hosts.
import type { Requester } from '../../api/request.ts';
import { listHosts, readServiceHealth, summarizeHealth } from '../../api/services.ts';
import { formatCount } from '../../components/count.ts';
import { buildLink } from '../../router.ts';
import type { Check, Finding } from './checks.ts';

/** Each request checks services for two seconds. */
const healthRequestsMax = 5;

export const serviceChecks: readonly Check[] = [
  {
    title: 'Service health',
    href: buildLink('services'),
    isAllowed: ({ canBelow }) => canBelow('sys/services/', 'read'),
    run: checkServices,
  },
  { title: 'Host agents', href: buildLink('hosts'), isAllowed: ({ can }) => can('sys/hosts', 'read'), run: checkHosts },
];

async function checkServices(request: Requester): Promise<Finding> {
  const options = { includesChildren: true };
  let health = await readServiceHealth(request, options);
  for (let sent = 1; health.pending && sent < healthRequestsMax; sent += 1)
    health = await readServiceHealth(request, options);
  const isRestricted = health.is_restricted === true;
  const summary = summarizeHealth(health) || 'You have no services';
  const details = health.services
    .filter(({ result }) => result !== 'ok')
    .map(({ namespace, name, message: text }) =>
      namespace === '' ? { name, href: buildLink('services', [name]), text } : `${namespace}${name}: ${text}`,
    );
  return {
    needsAttention: health.counts.failed + health.counts.warning > 0,
    isIncomplete: health.counts.unchecked > 0 || health.truncated || isRestricted,
    summary: health.truncated ? `${summary}; some namespaces not checked` : summary,
    details: isRestricted ? [...details, 'Only the services that you may read were checked'] : details,
  };
}

async function checkHosts(request: Requester): Promise<Finding> {
  const { hosts: listed, isRestricted } = await listHosts(request);
  const hosts = listed.filter(({ state }) => state !== 'invited');
  const details = hosts.flatMap(({ name, state, services }) => {
    if (state !== 'enrolled') return `${name} is ${state}`;
    const failing = services.filter(({ ready, error }) => !ready || error !== '').length;
    return failing === 0 ? [] : `${name} reports a problem with ${formatCount(failing, 'service')}`;
  });
  const summary = `${hosts.length - details.length} of ${formatCount(hosts.length, 'host')} healthy`;
  return {
    needsAttention: details.length > 0,
    isIncomplete: isRestricted,
    summary:
      hosts.length > 0
        ? summary
        : `No ${listed.length > 0 ? 'enrolled ' : ''}host ${isRestricted ? 'that you may manage' : 'in this namespace'}`,
    details: isRestricted ? [...details, 'Only the hosts that you may manage were checked'] : details,
  };
}
