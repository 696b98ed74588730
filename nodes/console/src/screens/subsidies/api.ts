/** The calls that several parts of the screen share. */

import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { rpc, type Api, type Input } from "../../api/client";
import { useRpc } from "../../api/queries";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { date, parseYuan } from "../../ui/format";

export const today = (): string => date(Date.now() * 1000);
export const thisMonth = (): string => today().slice(0, 7);

export const claimPath = (id: string): string => `/subsidies/claims/${encodeURIComponent(id)}`;

export function stepClaim(input: Input<"Subsidies/StepClaim">): Promise<Api["SubsidyClaim"]> {
  return rpc("Subsidies/StepClaim", { ...input, actor: actor() });
}

export function stepPayout(input: Input<"Subsidies/StepPayout">): Promise<Api["StepPayoutResponse"]> {
  return rpc("Subsidies/StepPayout", { ...input, actor: actor() });
}

/** Throws unless the text is an amount in yuan. */
export function fenOf(text: string): number {
  const fen = parseYuan(text);
  if (fen === undefined)
    throw new Error(t("金额请填数字，最多两位小数，如 120.50。", "Write the amount as a number, such as 120.50."));
  return fen;
}

/** The policies in force. */
export function usePolicies(): UseQueryResult<Api["PolicyText"][]> {
  return useQuery({
    queryKey: ["Subsidies/ListPolicies", {}],
    queryFn: () => rpc("Subsidies/ListPolicies", {}),
    select: ({ policies }) => policies.filter((policy) => policy.state === "in_force"),
  });
}

export const policyOptions = (policies: Api["PolicyText"][] = []): [string, string][] =>
  policies.map((policy) => [policy.policy_id, policy.name]);

/** Also of withdrawn policies, which old batches name. */
export function usePolicyName(): (id: string) => string {
  const policies = useRpc("Subsidies/ListPolicies", { all: true }).data?.policies ?? [];
  return (id) => {
    const texts = policies.filter((policy) => policy.policy_id === id);
    return (texts.find((policy) => policy.state === "in_force") ?? texts[0])?.name ?? id;
  };
}

/** The terms of a policy. They are null if it is not in force. */
export function useTerms(policy_id: string): UseQueryResult<Api["PolicyTerms"] | null> {
  return useQuery({
    queryKey: ["Subsidies/ListPolicies", { policy_id, all: true }],
    queryFn: () => rpc("Subsidies/ListPolicies", { policy_id, all: true }),
    select: ({ policies }) => policies.find((policy) => policy.state === "in_force")?.terms ?? null,
  });
}

export function usePerson(key: string): UseQueryResult<Api["Person"] | null> {
  return useQuery({
    queryKey: ["People/Find", { words: key }],
    queryFn: () => rpc("People/Find", { words: key }),
    select: ({ people }) => people.find((person) => person.resident_key === key) ?? null,
  });
}

export function useExamples(kind: string): Api["SubsidyExample"][] {
  const examples = useRpc("Subsidies/ListExamples", {}, { staleTime: Infinity }).data?.examples ?? [];
  return examples.filter((example) => example.kind === kind);
}
