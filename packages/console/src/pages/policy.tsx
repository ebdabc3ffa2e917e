import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { asString, type JsonObject } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, Dialog, TextField } from '../components/forms.tsx';
import { LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { navigate, buildLink } from '../router.ts';

const policyTemplate = 'path "secret/data/team/*" {\n  capabilities = ["read"]\n}\n';

/** Page that edits a policy, or creates one if `name` is empty. */
export function PolicyPage({ name }: { readonly name: string }): JSX.Element {
  const session = useSession();
  const path = `sys/policies/acl/${encodeURIComponent(name)}`;
  const [policy] = useQuery(path, async (signal) =>
    name === '' ? { policy: policyTemplate } : (await session.request(path, { signal })).data,
  );
  return (
    <>
      <nav class="breadcrumbs" aria-label="Breadcrumb">
        <a href={buildLink('access')}>Access</a>
        <span>{name === '' ? 'New policy' : name}</span>
      </nav>
      <h1 class={name === '' ? undefined : 'mono'}>{name === '' ? 'New policy' : name}</h1>
      {policy.kind === 'failed' ? <ApiErrorNotice error={policy.error} resource="this policy" /> : null}
      {policy.kind === 'loading' ? <LoadingIndicator resource="the policy" /> : null}
      {policy.kind === 'loaded' ? <Editor name={name} stored={policy.value} /> : null}
    </>
  );
}

function Editor({ name, stored }: { readonly name: string; readonly stored: JsonObject }): JSX.Element {
  const session = useSession();
  const [text, setText] = useState(asString(stored['policy']));
  const [isRemoving, setRemoving] = useState(false);
  const { can } = session.permissions;
  if (name === 'root') return <p>The root policy grants all permissions. It has no rules and cannot be changed.</p>;
  return (
    <>
      <ActionForm
        submitLabel={name === '' ? 'Create' : 'Save'}
        isAllowed={name === '' || can(`sys/policies/acl/${name}`, 'update')}
        onSubmit={async (field) => {
          const policyName = name === '' ? field('name').trim() : name;
          await session.request(`sys/policies/acl/${encodeURIComponent(policyName)}`, {
            method: 'POST',
            body: { policy: text, allow_slashes_in_identity_templates: stored['allow_slashes_in_identity_templates'] },
          });
          navigate(buildLink('access'));
        }}
      >
        {name === '' ? <TextField name="name" label="Name" isMono required autoFocus /> : null}
        <CodeBox text={text} onChange={setText} label="The policy's rules" />
      </ActionForm>
      {name === '' || name === 'default' || !can(`sys/policies/acl/${name}`, 'delete') ? null : (
        <button type="button" class="quiet" onClick={() => setRemoving(true)}>
          Delete this policy
        </button>
      )}
      {isRemoving ? (
        <Dialog title={`Delete ${name}?`} onClose={() => setRemoving(false)}>
          <p>Tokens with this policy keep its name but immediately lose the permissions that it grants.</p>
          <ActionForm
            submitLabel="Delete"
            isDangerous
            onCancel={() => setRemoving(false)}
            onSubmit={async () => {
              await session.request(`sys/policies/acl/${encodeURIComponent(name)}`, { method: 'DELETE' });
              navigate(buildLink('access'));
            }}
          />
        </Dialog>
      ) : null}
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

const tokenPattern =
  /(?<comment>#.*|\/\/.*|\/\*[^]*?\*\/)|(?<template>"(?:[^"\\\n]|\\.)*")|(?<word>\b(?:path|capabilities|policy|allowed_parameters|denied_parameters|required_parameters|min_wrapping_ttl|max_wrapping_ttl)\b)/g;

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
