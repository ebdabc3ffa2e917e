import type { ProposedChange } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { asString, type JsonObject } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { useQuery, type QueryState } from '../api/use-query.ts';
import { ActionForm, TextField } from '../components/forms.tsx';
import { navigate, buildLink } from '../router.ts';
import { canReadReport, mayDeny } from '../api/access-reports.ts';
import { encodePath, hasStatus, readSeen } from '../api/request.ts';
import { ConfirmButton } from '../components/confirm-button.tsx';
import { Breadcrumbs } from '../components/navigation.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { ObjectTabs } from './inventory/object-tabs.tsx';
import { DerivedNotice, useDerivation } from './services/derived-notice.tsx';
import { TeamDerivedNotice, useDerivingTeam } from './teams/notices.tsx';
import { type Seen, unknownState } from '../api/precondition.ts';
import { useImpactConfirmation } from '../reports/use-impact-confirmation.tsx';
import { EditStatus } from '../forms/edit-status.tsx';
import { useDiscardDrafts } from '../forms/use-draft.ts';
import { useEdit, useShownState } from '../forms/use-edit.ts';
import { findLineChange, mergePolicy } from '../forms/merge-policy.ts';
import { Holders } from '../reports/holders.tsx';

const policyTemplate = 'path "secret/data/team/*" {\n  capabilities = ["read"]\n}\n';

/** Page that edits a policy, or creates one if `name` is empty. */
export function PolicyPage({ name }: { readonly name: string }): JSX.Element {
  const [policy, onDiscard] = usePolicy(name);
  return (
    <>
      <PolicyHeader name={name} policy={policy} current="edit" />
      <QueryResult query={policy} resource="this policy">
        {(seen) => <PolicyEditor name={name} seen={seen} onDiscard={onDiscard} />}
      </QueryResult>
    </>
  );
}

/** Reads a policy, or the template for a new one if `name` is empty. For the result, see `useShownState`. */
export function usePolicy(name: string): readonly [QueryState<Seen<JsonObject>>, (latest: Seen<JsonObject>) => void] {
  const { request } = useSession();
  const [policy] = useQuery(name, async (signal) =>
    name === ''
      ? { value: { policy: policyTemplate }, state: unknownState }
      : await readSeen(request, encodePath(`sys/policies/acl/${name}`), signal),
  );
  return useShownState(policy);
}

interface PolicyHeaderProps {
  readonly name: string;
  readonly policy: QueryState<Seen<JsonObject>>;
  readonly current: 'edit' | 'tighten';
}

export function PolicyHeader({ name, policy, current }: PolicyHeaderProps): JSX.Element {
  const { request, permissions } = useSession();
  const path = `sys/policies/acl/${name}`;
  const team = useDerivingTeam(path);
  const derivation = useDerivation(path);
  const discardDrafts = useDiscardDrafts();
  const isMissing = policy.kind === 'failed' && policy.error.status === 404;
  const isDeletable =
    !['', 'default', 'root'].includes(name) && (team ?? derivation) === undefined && permissions.can(path, 'delete');
  return (
    <>
      <Breadcrumbs links={[{ name: 'Access', href: buildLink('access') }]} current={name || 'New policy'} />
      <header class="title">
        <h1 class={name === '' ? undefined : 'mono'}>{name || 'New policy'}</h1>
        {!isDeletable || policy.kind === 'loading' || isMissing ? null : (
          <ConfirmButton
            label="Delete"
            question={`Delete ${name}?`}
            confirmation={name}
            change={{ operation: 'delete', path }}
            onConfirm={async () => {
              const precondition = policy.kind === 'loaded' ? policy.value.state : policy.error.state;
              await request(encodePath(path), { method: 'DELETE', precondition });
              discardDrafts(buildLink('access', ['policy', name]), buildLink('access', ['tighten', name]));
              navigate(buildLink('access'));
            }}
          >
            <Holders path={path} /> Tokens with this policy keep its name but immediately lose the permissions that it
            grants, and are no longer denied what it denies. This cannot be undone.
          </ConfirmButton>
        )}
      </header>
      <DerivedNotice derivation={derivation} />
      <TeamDerivedNotice team={team} />
      {name === '' ? null : (
        <ObjectTabs path={path} editLink={buildLink('access', ['policy', name])} current={current} />
      )}
    </>
  );
}

interface PolicyEditorProps {
  readonly name: string;
  readonly seen: Seen<JsonObject>;
  /** The text to start from, instead of the stored one. */
  readonly proposal?: string;
  readonly onDiscard: (latest: Seen<JsonObject>) => void;
}

export function PolicyEditor({ name, seen, proposal, onDiscard }: PolicyEditorProps): JSX.Element {
  const { request, permissions } = useSession();
  const storedPath = `sys/policies/acl/${name}`;
  const edit = useEdit({
    draftKey: proposal === undefined ? storedPath : `tighten ${storedPath}`,
    seen,
    onDiscard,
    read: async () =>
      name === ''
        ? seen
        : await readSeen(request, encodePath(storedPath)).catch((error: unknown) => {
            throw hasStatus(error, 404) ? new Error(`Not saved: ${name} has been deleted.`) : error;
          }),
    toInput: (stored) => ({ name, text: proposal ?? getRules(stored) }),
    formatInput: ({ text }) => text,
    merge: (base, input, latest) => {
      const text = mergePolicy(getRules(base), input.text, getRules(latest));
      return {
        input: { ...input, text: text ?? input.text },
        theirs: getRules(base) === getRules(latest) ? [] : ['the rules'],
        conflicts: text === undefined ? ['the rules'] : [],
      };
    },
  });
  const [confirmImpact, impactDialog] = useImpactConfirmation();
  const team = useDerivingTeam(storedPath);
  const derivation = useDerivation(storedPath);
  if (team !== undefined || derivation !== undefined)
    return (
      <pre class="code">
        <HighlightedPolicy text={getRules(seen.value)} />
      </pre>
    );
  if (name === 'root') return <p>The root policy grants all permissions. It has no rules and cannot be changed.</p>;
  const write = async ({ value, state }: Seen<JsonObject>): Promise<void> => {
    const path = `sys/policies/acl/${edit.input.name.trim()}`;
    const fields = {
      policy: edit.input.text,
      allow_slashes_in_identity_templates: value['allow_slashes_in_identity_templates'],
    };
    const change: ProposedChange = { operation: 'write', path, fields };
    // A new policy can deny callers whose tokens already have its name.
    const mayDenyAsNew = async (): Promise<boolean> => {
      // The creation of an existing policy is refused, so it has no impact.
      const exists = await request(encodePath(path)).then(
        () => true,
        () => false,
      );
      return !exists && (await mayDeny(request, change));
    };
    if (canReadReport(permissions, 'impact') && (name !== '' || (await mayDenyAsNew())))
      await confirmImpact({ question: `Save ${name || 'this policy'}?`, change, isDangerous: false });
    await request(encodePath(path), { method: 'POST', precondition: name === '' ? 'create' : state, body: fields });
    navigate(buildLink('access'));
  };
  return (
    <>
      <ActionForm
        submitLabel={name === '' ? 'Create' : 'Save'}
        isAllowed={name === '' || permissions.can(storedPath, 'update')}
        onSubmit={() => edit.save(write)}
      >
        {name === '' ? (
          <TextField
            name="name"
            label="Name"
            value={edit.input.name}
            isMono
            required
            autoFocus
            onInput={(typed) => edit.update((input) => ({ ...input, name: typed }))}
          />
        ) : null}
        <CodeBox
          text={edit.input.text}
          onChange={(text) => edit.update((input) => ({ ...input, text }))}
          label="The policy's rules"
        />
        <EditStatus edit={edit} renderChanges={renderRuleChanges} />
      </ActionForm>
      {impactDialog}
    </>
  );
}

const getRules = (policy: JsonObject): string => asString(policy['policy']);

function renderRuleChanges(before: JsonObject, after: JsonObject): JSX.Element {
  const { start, removed, added } = findLineChange(getRules(before), getRules(after));
  if (removed.length + added.length === 0) return <p class="muted">The rules are unchanged.</p>;
  return (
    <>
      <strong>Newer changes, from line {start + 1}</strong>
      <pre>{[...removed.map((line) => `- ${line}`), ...added.map((line) => `+ ${line}`)].join('\n')}</pre>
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
