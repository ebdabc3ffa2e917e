import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { textOf } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { ActionForm, Dialog, Field } from '../components/forms.tsx';
import { Reading, Refused } from '../components/notices.tsx';
import { go, linkTo } from '../place.ts';

const firstRule = 'path "secret/data/team/*" {\n  capabilities = ["read"]\n}\n';

/** Page that edits a policy, or creates one if `name` is empty. */
export function PolicyPage({ name }: { readonly name: string }): JSX.Element {
  const session = useSession();
  const path = `sys/policies/acl/${encodeURIComponent(name)}`;
  const [policy] = useRead(path, async (signal) =>
    name === '' ? firstRule : textOf((await session.ask(path, { signal })).data['policy']),
  );
  return (
    <>
      <nav class="trail" aria-label="Breadcrumb">
        <a href={linkTo('access')}>Access</a>
        <span>{name === '' ? 'New policy' : name}</span>
      </nav>
      <h1 class={name === '' ? undefined : 'mono'}>{name === '' ? 'New policy' : name}</h1>
      {policy.kind === 'refused' ? <Refused error={policy.error} where="this policy" /> : null}
      {policy.kind === 'reading' ? <Reading what="the policy" /> : null}
      {policy.kind === 'read' ? <Editor name={name} was={policy.value} /> : null}
    </>
  );
}

function Editor({ name, was }: { readonly name: string; readonly was: string }): JSX.Element {
  const session = useSession();
  const [text, setText] = useState(was);
  const [isRemoving, setRemoving] = useState(false);
  if (name === 'root') return <p>The root policy grants all permissions. It has no rules and cannot be changed.</p>;
  return (
    <>
      <ActionForm
        doIt={name === '' ? 'Create' : 'Save'}
        onSubmit={async (field) => {
          const called = name === '' ? field('name').trim() : name;
          await session.ask(`sys/policies/acl/${encodeURIComponent(called)}`, {
            method: 'POST',
            body: { policy: text },
          });
          go(linkTo('access'));
        }}
      >
        {name === '' ? <Field name="name" label="Name" isMono required autoFocus /> : null}
        <CodeBox text={text} onChange={setText} label="The policy's rules" />
      </ActionForm>
      {name === '' || name === 'default' ? null : (
        <button type="button" class="quiet" onClick={() => setRemoving(true)}>
          Delete this policy
        </button>
      )}
      {isRemoving ? (
        <Dialog title={`Delete ${name}?`} onClose={() => setRemoving(false)}>
          <p>Tokens with this policy keep its name but immediately lose the permissions that it grants.</p>
          <ActionForm
            doIt="Delete"
            isDangerous
            onCancel={() => setRemoving(false)}
            onSubmit={async () => {
              await session.ask(`sys/policies/acl/${encodeURIComponent(name)}`, { method: 'DELETE' });
              go(linkTo('access'));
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
  const colours = useRef<HTMLPreElement>(null);
  return (
    <div class="code-box">
      <pre ref={colours} class="code" aria-hidden="true">
        <Highlighted text={`${text}\n`} />
      </pre>
      <textarea
        class="code"
        aria-label={label}
        spellcheck={false}
        value={text}
        onInput={(event) => onChange(event.currentTarget.value)}
        onScroll={({ currentTarget }) => colours.current?.scrollTo(currentTarget.scrollLeft, currentTarget.scrollTop)}
      />
    </div>
  );
}

const kinds =
  /(?<comment>#.*|\/\/.*|\/\*[^]*?\*\/)|(?<template>"(?:[^"\\\n]|\\.)*")|(?<word>\b(?:path|capabilities|policy|allowed_parameters|denied_parameters|required_parameters|min_wrapping_ttl|max_wrapping_ttl)\b)/g;

export function Highlighted({ text }: { readonly text: string }): JSX.Element {
  const pieces: (JSX.Element | string)[] = [];
  let at = 0;
  for (const match of text.matchAll(kinds)) {
    const { comment, template } = match.groups ?? {};
    const kind =
      comment !== undefined
        ? 'comment'
        : template !== undefined
          ? /^"(deny|sudo)"$/.test(template)
            ? 'grave'
            : 'string'
          : 'word';
    pieces.push(text.slice(at, match.index), <span class={kind}>{match[0]}</span>);
    at = match.index + match[0].length;
  }
  pieces.push(text.slice(at));
  return <>{pieces}</>;
}
