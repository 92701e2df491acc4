// The way to the identity provider, if the node has one. The browser comes back to the same page.

import { useEffect, useState } from "preact/hooks";
import type { SignOnOffer } from "./api";
import { get } from "./request";
import { queryText } from "./router";

export function SingleSignOn() {
  const [address, setAddress] = useState<string | null>(null);
  useEffect(() => {
    get<SignOnOffer>("../v1/sso").then(
      ({ login_url }) => setAddress(login_url),
      () => setAddress(null),
    );
  }, []);
  if (!address) return null;
  return (
    <button
      type="button"
      class="primary sso"
      onClick={() => location.assign(address + queryText({ to: location.hash }))}
    >
      Log in with single sign-on
    </button>
  );
}
