// The subcommands of `lockstep access` for temporary access.
import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import type { AccessRequestList, ReportedAccessRequest } from '@lockstep/reports/access-requests';
import { formatGoDuration } from '@lockstep/contract/duration';
import { type Command, Option } from 'commander';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { pageItemsMax } from './read-report.ts';
import { createLimitOption, type LimitOption, printReport, resolveLimit } from './report-command.ts';
import { formatLines, formatSection, formatTime } from './report-text.ts';

const path = 'sys/access-requests';
const actionSummaries = {
  approve: "approve a colleague's request, or accept her emergency access",
  deny: "deny a colleague's request, or reject and end her emergency access",
  end: 'withdraw a request, or end temporary access and revoke what derives from it',
};

export function buildRequestCommands(connect: SessionFactory): readonly Command[] {
  const request = command('request', 'ask for temporary membership of a group', [
    'lockstep access request --ttl=1h --reason="Repair order 4711" shop-production',
    'lockstep access request --emergency --reason="Checkout is down" shop-production',
  ])
    .argument('<group>')
    .requiredOption('--reason <text>', 'why you need the access; approvers and webhooks see it')
    .option('--ttl <duration>', "how long the access lasts (default: 1h, or the rule's max_ttl if less)")
    .option('--emergency', 'take the access at once, and have it reviewed later')
    .action((group: string, options: JsonObject, self: Command) => send(connect(self), path, { ...options, group }));
  const actions = Object.entries(actionSummaries).map(([action, summary]) =>
    command(action, summary, [shell`lockstep access ${action} 5f0c2a9e71d3b846`])
      .argument('<id>', 'an ID from lockstep access requests')
      .addOption(
        action === 'approve'
          ? new Option('--ttl <duration>', 'grant less time than was requested')
          : new Option('--reason <text>', 'explain your decision; the requester and webhooks see it'),
      )
      .action((id: string, options: JsonObject, self: Command) =>
        send(connect(self), `${path}/${id}/${action}`, options),
      ),
  );
  const list = command('requests', 'list access requests, and the groups that you can request', [
    'lockstep access requests',
  ])
    .addOption(createLimitOption())
    .action((options: LimitOption, self: Command) => printRequests(connect(self), options));
  return [request, ...actions, list];
}

async function send(session: CommandSession, to: string, fields: JsonObject): Promise<void> {
  const request = (await session.api.call('write', to, fields)).data as ReportedAccessRequest;
  const { id, requester, group, ttl } = request;
  const lines = [
    `Request ${id}: ${requester.name} in ${group} for ${formatGoDuration(ttl)}`,
    `Reason: ${request.reason}`,
    `State: ${describeState(request)}`,
    ...(request.state === 'pending' || request.needs_review
      ? [`Ask an approver to run: ${shell`lockstep access approve ${id}`}`]
      : []),
  ];
  printReport(session, request, formatLines(lines));
}

function describeState(request: ReportedAccessRequest): string {
  const { state, end_time: end, end_reason: reason } = request;
  const text = reason === '' ? `${state} until ${formatTime(end)} UTC` : `${state}: ${reason}`;
  return request.emergency ? `${text} (emergency${request.needs_review ? ', NOT REVIEWED' : ''})` : text;
}

async function printRequests(session: CommandSession, options: LimitOption): Promise<void> {
  const wanted = resolveLimit(session, options);
  const requests: ReportedAccessRequest[] = [];
  let page: AccessRequestList;
  do {
    const range = { offset: requests.length, limit: Math.min(pageItemsMax, wanted - requests.length) };
    page = (await session.api.call('list', path, range)).data as AccessRequestList;
    requests.push(...page.requests);
  } while (page.requests.length > 0 && requests.length < Math.min(wanted, page.total));
  const { total, groups } = page;
  const listed = formatSection(
    'Access requests',
    { items: requests, total },
    {
      ID: ({ id }) => id,
      Requester: ({ requester }) => requester.name,
      Group: ({ group }) => group,
      TTL: ({ ttl }) => formatGoDuration(ttl),
      State: describeState,
      Reviewer: ({ reviewer }) => reviewer?.name ?? '',
      Reason: ({ reason }) => reason,
    },
  );
  const requestable = formatSection(
    'Groups that you can request',
    { items: groups, total: groups.length },
    {
      Group: ({ name }) => name,
      'Max TTL': (group) => formatGoDuration(group.max_ttl),
      'With approval': (group) => (group.can_request ? 'yes' : 'no'),
      'In an emergency': ({ emergency }) => (emergency ? 'yes' : 'no'),
    },
  );
  printReport(
    session,
    { requests, total, groups },
    (listed || 'There are no access requests.\n').trimStart() + requestable,
  );
  if (requests.length < total) session.terminal.printError('The list is shortened. Use --limit=all for every row.\n');
}
