import type { ProposedChange } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { asString, type JsonObject } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, TextField } from '../components/forms.tsx';
import { navigate, buildLink } from '../router.ts';
import { canReadReport, mayDeny } from '../api/access-reports.ts';
import { encodePath } from '../api/request.ts';
import { ConfirmButton, ConfirmDialog } from '../components/confirm-button.tsx';
import { Breadcrumbs } from '../components/navigation.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { Warnings } from '../components/response-fields.tsx';
import { ObjectTabs } from './inventory/object-tabs.tsx';
import { DerivedNotice } from './services/derived-notice.tsx';
import { TeamDerivedNotice, useDerivingTeam } from './teams/notices.tsx';

const policyTemplate = 'path "secret/data/team/*" {\n  capabilities = ["read"]\n}\n';

/** Page that edits a policy, or creates one if `name` is empty. */
export function PolicyPage({ name }: { readonly name: string }): JSX.Element {
  return (
    <>
      <PolicyHeader name={name} current="edit" />
      <PolicyEditor name={name} />
    </>
  );
}

export function PolicyHeader({
  name,
  current,
}: {
  readonly name: string;
  readonly current: 'edit' | 'tighten';
}): JSX.Element {
  const { request, permissions } = useSession();
  const path = `sys/policies/acl/${name}`;
  const team = useDerivingTeam(path);
  return (
    <>
      <Breadcrumbs links={[{ name: 'Access', href: buildLink('access') }]} current={name || 'New policy'} />
      <header class="title">
        <h1 class={name === '' ? undefined : 'mono'}>{name || 'New policy'}</h1>
        {['', 'default', 'root'].includes(name) || team !== undefined || !permissions.can(path, 'delete') ? null : (
          <ConfirmButton
            label="Delete"
            question={`Delete ${name}?`}
            change={{ operation: 'delete', path }}
            onConfirm={async () => {
              await request(encodePath(path), { method: 'DELETE' });
              navigate(buildLink('access'));
            }}
          >
            Tokens with this policy keep its name but immediately lose the permissions that it grants.
          </ConfirmButton>
        )}
      </header>
      <DerivedNotice path={path} />
      <TeamDerivedNotice team={team} />
      {name === '' ? null : (
        <ObjectTabs path={path} editLink={buildLink('access', ['policy', name])} current={current} />
      )}
    </>
  );
}

/** Edits a policy, starting from `proposal` or else from its stored text. */
export function PolicyEditor({ name, proposal }: { readonly name: string; readonly proposal?: string }): JSX.Element {
  const { request } = useSession();
  const [policy] = useQuery<JsonObject>(name, async (signal) =>
    name === '' ? { policy: policyTemplate } : (await request(encodePath(`sys/policies/acl/${name}`), { signal })).data,
  );
  return (
    <QueryResult query={policy} resource="this policy">
      {(stored) => <PolicyForm name={name} initial={{ ...stored, policy: proposal ?? stored['policy'] }} />}
    </QueryResult>
  );
}

function PolicyForm({ name, initial }: { readonly name: string; readonly initial: JsonObject }): JSX.Element {
  const { request, permissions } = useSession();
  const [text, setText] = useState(asString(initial['policy']));
  const [pending, setPending] = useState<ProposedChange>();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const team = useDerivingTeam(`sys/policies/acl/${name}`);
  if (team !== undefined)
    return (
      <pre class="code">
        <HighlightedPolicy text={asString(initial['policy'])} />
      </pre>
    );
  if (name === 'root') return <p>The root policy grants all permissions. It has no rules and cannot be changed.</p>;
  const save = async ({ path, fields }: ProposedChange): Promise<void> => {
    const response = await request(encodePath(path), { method: 'POST', body: fields });
    if (response.warnings.length === 0) navigate(buildLink('access'));
    else setWarnings(response.warnings);
  };
  if (warnings.length > 0)
    return (
      <>
        <p>The policy is saved.</p>
        <Warnings warnings={warnings} />
        <button type="button" onClick={() => navigate(buildLink('access'))}>
          Continue
        </button>
      </>
    );
  return (
    <>
      <ActionForm
        submitLabel={name === '' ? 'Create' : 'Save'}
        isAllowed={name === '' || permissions.can(`sys/policies/acl/${name}`, 'update')}
        onSubmit={async (field) => {
          const change: ProposedChange = {
            operation: 'write',
            path: `sys/policies/acl/${name || field('name').trim()}`,
            fields: {
              policy: text,
              allow_slashes_in_identity_templates: initial['allow_slashes_in_identity_templates'],
            },
          };
          // A new policy denies callers only if its name is already in use, so it rarely needs a confirmation.
          if (canReadReport(permissions, 'impact') && (name !== '' || (await mayDeny(request, change))))
            setPending(change);
          else await save(change);
        }}
      >
        {name === '' ? <TextField name="name" label="Name" isMono required autoFocus /> : null}
        <CodeBox text={text} onChange={setText} label="The policy's rules" />
      </ActionForm>
      {pending === undefined ? null : (
        <ConfirmDialog
          label="Save"
          question={`Save ${name || 'this policy'}?`}
          change={pending}
          isDangerous={false}
          onConfirm={() => save(pending)}
          onClose={() => setPending(undefined)}
        />
      )}
    </>
  );
}

/** Editor that overlays a transparent textarea on a syntax-highlighted copy of its text. */
function CodeBox({
  text,
  onChange,
  label,
}: {
  readonly text: string;
  readonly onChange: (text: string) => void;
  readonly label: string;
}): JSX.Element {
  const highlightLayer = useRef<HTMLPreElement>(null);
  return (
    <div class="code-box">
      <pre ref={highlightLayer} class="code" aria-hidden="true">
        <HighlightedPolicy text={`${text}\n`} />
      </pre>
      <textarea
        class="code"
        aria-label={label}
        spellcheck={false}
        value={text}
        onInput={(event) => onChange(event.currentTarget.value)}
        onScroll={({ currentTarget }) =>
          highlightLayer.current?.scrollTo(currentTarget.scrollLeft, currentTarget.scrollTop)
        }
      />
    </div>
  );
}

const commentPattern = /(?<comment>#.*|\/\/.*|\/\*[^]*?\*\/)/;
const templatePattern = /(?<template>"(?:[^"\\\n]|\\.)*")/;
const wordPattern =
  /(?<word>\b(?:path|capabilities|policy|allowed_parameters|denied_parameters|required_parameters|min_wrapping_ttl|max_wrapping_ttl)\b)/;
const tokenPattern = new RegExp(`${commentPattern.source}|${templatePattern.source}|${wordPattern.source}`, 'g');

export function HighlightedPolicy({ text }: { readonly text: string }): JSX.Element {
  const pieces: (JSX.Element | string)[] = [];
  let offset = 0;
  for (const match of text.matchAll(tokenPattern)) {
    const { comment, template } = match.groups ?? {};
    const kind =
      comment !== undefined
        ? 'comment'
        : template !== undefined
          ? /^"(deny|sudo)"$/.test(template)
            ? 'sensitive'
            : 'string'
          : 'word';
    pieces.push(text.slice(offset, match.index), <span class={kind}>{match[0]}</span>);
    offset = match.index + match[0].length;
  }
  pieces.push(text.slice(offset));
  return <>{pieces}</>;
}
