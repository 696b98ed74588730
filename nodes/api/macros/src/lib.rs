//! The attribute [`macro@boxed`]. The README says when to use it.

use proc_macro::TokenStream;
use quote::{ToTokens as _, quote};
use syn::visit_mut::{self, VisitMut};
use syn::{Attribute, Block, FnArg, Lifetime, Pat, ReturnType, Signature, parse_quote};

/// Makes an `async fn`, or each one in a trait or an `impl`, return a boxed future that is `Send`.
/// All elided lifetimes of the arguments become the lifetime of the future.
#[proc_macro_attribute]
pub fn boxed(arguments: TokenStream, item: TokenStream) -> TokenStream {
    syn::parse_macro_input!(arguments as syn::parse::Nothing);
    let mut item = syn::parse_macro_input!(item as syn::Item);
    Functions.visit_item_mut(&mut item);
    item.into_token_stream().into()
}

struct Functions;

impl VisitMut for Functions {
    fn visit_item_fn_mut(&mut self, function: &mut syn::ItemFn) {
        rewrite(&mut function.attrs, &mut function.sig, Some(&mut function.block));
    }

    fn visit_impl_item_fn_mut(&mut self, function: &mut syn::ImplItemFn) {
        rewrite(&mut function.attrs, &mut function.sig, Some(&mut function.block));
    }

    fn visit_trait_item_fn_mut(&mut self, function: &mut syn::TraitItemFn) {
        rewrite(&mut function.attrs, &mut function.sig, function.default.as_mut());
    }
}

fn rewrite(attributes: &mut Vec<Attribute>, signature: &mut Signature, body: Option<&mut Block>) {
    if signature.asyncness.take().is_none() {
        return;
    }
    let output = match &signature.output {
        ReturnType::Default => quote!(()),
        ReturnType::Type(_, output) => quote!(#output),
    };
    signature.inputs.iter_mut().for_each(|input| ElidedLifetimes.visit_fn_arg_mut(input));
    signature.generics.params.insert(0, parse_quote!('future));
    signature.output =
        parse_quote!(-> ::std::pin::Pin<Box<dyn Future<Output = #output> + Send + 'future>>);
    attributes.push(parse_quote!(#[allow(
        clippy::elidable_lifetime_names,
        clippy::needless_lifetimes,
        clippy::type_complexity,
        clippy::used_underscore_binding,
        reason = "generated code"
    )]));
    let Some(body) = body else { return };
    let names = signature.inputs.iter().filter_map(|input| match input {
        FnArg::Receiver(receiver) => Some(receiver.self_token.to_token_stream()),
        FnArg::Typed(typed) => match &*typed.pat {
            Pat::Ident(name) => Some(name.ident.to_token_stream()),
            _ => None,
        },
    });
    let statements = &body.stmts;
    // The `return` is never taken. It fixes the output type, so that the body's results coerce to it.
    body.stmts = parse_quote!(Box::pin(async move {
        #(let _ = &#names;)*
        if let Some(output) = None::<#output> {
            return output;
        }
        let output: #output = { #(#statements)* };
        #[allow(unreachable_code, reason = "the body may loop for ever")]
        output
    }));
}

struct ElidedLifetimes;

impl VisitMut for ElidedLifetimes {
    fn visit_receiver_mut(&mut self, receiver: &mut syn::Receiver) {
        if let syn::ReceiverKind::Reference(_, lifetime, _) = &mut receiver.kind {
            lifetime.get_or_insert(parse_quote!('future));
        }
        visit_mut::visit_receiver_mut(self, receiver);
    }

    fn visit_type_reference_mut(&mut self, reference: &mut syn::TypeReference) {
        reference.lifetime.get_or_insert(parse_quote!('future));
        visit_mut::visit_type_reference_mut(self, reference);
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            *lifetime = parse_quote!('future);
        }
    }
}
