"""A Django application. `join`, `renew` and `dissolve` lose updates, and a row lock protects `pay`."""

import boto3
from django.contrib.auth.models import Group
from django.core import mail
from django.core.cache import cache
from django.db import transaction
from django.http import JsonResponse
from django.urls import path

table = boto3.resource("dynamodb", region_name="eu-west-1").Table("totals")


def join(request):
    club = Group.objects.get(name="chess")
    names = request.FILES["names"].read().split()
    total = table.get_item(Key={"id": "members"}, ConsistentRead=True)["Item"]["n"]
    table.put_item(Item={"id": "members", "n": total + len(names)})
    Group.objects.create(name=f"{club.name} {Group.objects.count()}")
    mail.send_mail("Welcome", "", "club@example.com", ["ann@example.com"])
    cache.set("joins", cache.get("joins", 0) + 1)
    return JsonResponse({"added": len(names)})


def renew():
    total = table.get_item(Key={"id": "renewals"}, ConsistentRead=True)["Item"]["n"]
    table.put_item(Item={"id": "renewals", "n": total + 1})
    with transaction.atomic():
        Group.objects.create(name=f"year {Group.objects.count()}")


def dissolve(club):
    total = table.get_item(Key={"id": "members"}, ConsistentRead=True)["Item"]["n"]
    table.put_item(Item={"id": "members", "n": total - 1})
    return club.delete()[0]


def pay():
    with transaction.atomic():
        Group.objects.select_for_update().get(name="chess")
        total = table.get_item(Key={"id": "dues"}, ConsistentRead=True)["Item"]["n"]
        table.put_item(Item={"id": "dues", "n": total + 10})


urlpatterns = [path("join", join)]
